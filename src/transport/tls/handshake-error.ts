/**
 * A handshake that failed, worded as Go words it where there is a counterpart. `probe`: the peer said
 * nothing or did not speak TLS, as port scanners and load balancers do; not worth an error line.
 */
export class HandshakeError extends Error {
  readonly probe: boolean;
  readonly code: string;

  constructor(message: string, code: string, probe: boolean, cause?: Error) {
    super(message, cause && { cause });
    this.name = 'HandshakeError';
    this.code = code;
    this.probe = probe;
  }
}

const noTls = 'tls: first record does not look like a TLS handshake';
const unverified = 'tls: failed to verify certificate: x509: ';
const unknownAuthority = `${unverified}certificate signed by unknown authority`;
const outsideValidity = `${unverified}certificate has expired or is not yet valid`;

const goTexts: Record<string, string> = {
  ERR_SSL_HTTP_REQUEST: noTls,
  ERR_SSL_HTTPS_PROXY_REQUEST: noTls,
  ERR_SSL_WRONG_VERSION_NUMBER: noTls,
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: "tls: client didn't provide a certificate",
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ERR_SSL_NO_SHARED_CIPHER: 'tls: no cipher suite supported by both client and server',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'remote error: tls: unknown certificate authority',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'remote error: tls: bad certificate',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN: 'remote error: tls: unknown certificate',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthority,
  CERT_HAS_EXPIRED: outsideValidity,
  CERT_NOT_YET_VALID: outsideValidity,
  INVALID_PURPOSE: `${unverified}certificate specifies an incompatible key usage`,
  PERMITTED_VIOLATION: `${unverified}a root or intermediate certificate is not authorized to sign for this name`,
  UNHANDLED_CRITICAL_EXTENSION: `${unverified}unhandled critical extension`,
  MALFORMED: `${unverified}malformed certificate`,
};

/** Of a peer that is not trusted; `code` is Node's name for the reason. */
export function untrusted(code: string, shown = ''): HandshakeError {
  const text = goTexts[code] ?? `${unverified}${code}`;
  return new HandshakeError(shown === '' ? text : `${text} (${shown})`, code, false);
}

/** Nobody who is known here has signed it. */
export function isUnknownAuthority({ code }: HandshakeError): boolean {
  return goTexts[code] === unknownAuthority;
}

/** Worded as Go words it where there is a counterpart. */
export function handshakeError(error: Error): HandshakeError {
  if (error instanceof HandshakeError) return error;
  const code = (error as NodeJS.ErrnoException).code ?? '';
  const text = goTexts[code] ?? error.message;
  return new HandshakeError(text, code, text === noTls, error);
}

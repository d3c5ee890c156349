/**
 * The authorities that the operating system trusts, for tls blocks without a `ca_file`. They are read from the places where
 * Go's x509 package looks, in its order: the first file that there is, and every file of the folders; SSL_CERT_FILE and
 * SSL_CERT_DIR name others instead. macOS and Windows have no such files, and are asked through Node.
 *
 * Read when somebody first needs them, once for each setting of these variables: it takes tens of milliseconds.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import * as tls from 'node:tls';
import { Authorities } from './authorities.ts';

interface Places {
  readonly files: readonly string[];
  readonly folders: readonly string[];
}

const linux: Places = {
  files: [
    '/etc/ssl/certs/ca-certificates.crt',
    '/etc/pki/tls/certs/ca-bundle.crt',
    '/etc/ssl/ca-bundle.pem',
    '/etc/pki/tls/cacert.pem',
    '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
    '/etc/ssl/cert.pem',
  ],
  folders: ['/etc/ssl/certs', '/etc/pki/tls/certs'],
};
const bsd: Places = {
  files: [
    '/usr/local/etc/ssl/cert.pem',
    '/etc/ssl/cert.pem',
    '/usr/local/share/certs/ca-root-nss.crt',
    '/etc/openssl/certs/ca-certificates.crt',
  ],
  folders: ['/etc/ssl/certs', '/usr/local/share/certs', '/etc/openssl/certs'],
};
const placesOf: Partial<Record<NodeJS.Platform, Places>> = {
  linux,
  android: {
    files: linux.files,
    folders: [...linux.folders, '/system/etc/security/cacerts', '/data/misc/keychain/certs-added'],
  },
  freebsd: bsd,
  openbsd: bsd,
  netbsd: bsd,
  sunos: {
    files: [
      '/etc/certs/ca-certificates.crt',
      '/etc/ssl/certs/ca-certificates.crt',
      '/etc/ssl/cacert.pem',
    ],
    folders: ['/etc/certs/CA'],
  },
  aix: { files: ['/var/ssl/certs/ca-bundle.crt'], folders: ['/var/ssl/certs'] },
};

type Environment = Readonly<Record<string, string | undefined>>;

let last: { readonly key: string; readonly authorities: Authorities } | undefined;

export function systemAuthorities(env: Environment = process.env): Authorities {
  const { SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS } = env;
  const key = JSON.stringify([SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS]);
  if (last?.key !== key) last = { key, authorities: readSystemAuthorities(env) };
  return last.authorities;
}

/** `places`: those of this system; undefined where Node must be asked. */
export function readSystemAuthorities(
  env: Environment,
  places: Places | undefined = placesOf[process.platform],
): Authorities {
  const authorities = new Authorities();
  const named = places !== undefined && (env.SSL_CERT_FILE || env.SSL_CERT_DIR);
  if (places === undefined) authorities.add(tls.getCACertificates('system').join('\n'));
  else addPlaces(authorities, chosenPlaces(env, places));
  // Nobody configured anything and the system, perhaps a bare container, has none: Node brings a list.
  if (authorities.size === 0 && !named) authorities.add(tls.rootCertificates.join('\n'));
  if (env.NODE_EXTRA_CA_CERTS) addFile(authorities, env.NODE_EXTRA_CA_CERTS);
  return authorities;
}

function chosenPlaces({ SSL_CERT_FILE, SSL_CERT_DIR }: Environment, places: Places): Places {
  return {
    files: SSL_CERT_FILE ? [SSL_CERT_FILE] : places.files,
    folders: SSL_CERT_DIR ? SSL_CERT_DIR.split(':') : places.folders,
  };
}

function addPlaces(authorities: Authorities, { files, folders }: Places): void {
  files.some((file) => addFile(authorities, file));
  for (const folder of folders) {
    for (const name of fileNames(folder)) addFile(authorities, `${folder}/${name}`);
  }
}

/** False: it cannot be read. */
function addFile(authorities: Authorities, path: string): boolean {
  let pem: string;
  try {
    pem = readFileSync(path, 'latin1');
  } catch {
    return false;
  }
  authorities.add(pem);
  return true;
}

/** Without the links to neighbours by which OpenSSL finds certificates: they would be read twice. */
function fileNames(folder: string): string[] {
  try {
    const entries = readdirSync(folder, { withFileTypes: true });
    return entries
      .filter((entry) => !(entry.isSymbolicLink() && !linkOf(folder, entry.name).includes('/')))
      .map(({ name }) => name);
  } catch {
    return [];
  }
}

function linkOf(folder: string, name: string): string {
  try {
    return readlinkSync(`${folder}/${name}`);
  } catch {
    return '/';
  }
}

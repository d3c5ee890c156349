/** The keys with which this server speaks to an authorization service. They are post-quantum only if the service shows that it knows those. */
import {
  allowsAlgorithm,
  isPostQuantumKey,
  type KeyAlgorithm,
  keyAlgorithmOf,
} from '../../auth/algorithms.ts';
import { CalloutRefused } from '../../auth/callout/response.ts';
import { type BoxKey, XKey } from '../../auth/callout/xkeys.ts';
import type { CalloutTerms } from '../../auth/delegation.ts';
import { KeyPair, nkeyId } from '../../auth/nkeys.ts';
import type { Options } from '../../options/types.ts';
import type { Random } from '../../platform/clock.ts';
import type { ServerIdentity } from '../identity.ts';
import { postQuantumAlgorithmOf } from './trusted-keys.ts';

export interface CalloutKeysHost {
  readonly options: Options;
  readonly identity: ServerIdentity;
  readonly random: Random;
  readonly events?: { addServerId(id: string): void } | undefined;
}

type Signer = Pick<ServerIdentity, 'serverId' | 'keyPair'>;

export interface OwnKeys extends Signer {
  /** Undefined if requests are not encrypted. */
  readonly xkey: BoxKey | undefined;
}

export class CalloutKeys {
  private readonly host: CalloutKeysHost;
  private readonly signers = new Map<KeyAlgorithm, Signer>();
  private readonly xkey: BoxKey;
  private xWingKey: BoxKey | undefined;

  constructor(host: CalloutKeysHost) {
    this.host = host;
    this.signers.set(keyAlgorithmOf(host.identity.serverId), host.identity);
    this.xkey = new XKey(host.identity.xkeySeed);
  }

  /** Rejects with CalloutRefused. */
  async of(terms: CalloutTerms): Promise<OwnKeys> {
    const { serverId, keyPair } = this.signerOf(this.algorithmOf(terms));
    const xkey = isPostQuantumKey(terms.xkey) ? await this.loadXWingKey() : this.xkey;
    return { serverId, keyPair, xkey: terms.xkey === '' ? undefined : xkey };
  }

  private algorithmOf({
    account,
    xkey,
    authUsers,
    issuer,
    operatorMode,
  }: CalloutTerms): KeyAlgorithm {
    const { options } = this.host;
    const knowsPostQuantum =
      isPostQuantumKey(xkey) ||
      (authUsers.length > 0 && authUsers.every(isPostQuantumKey)) ||
      (!operatorMode && isPostQuantumKey(issuer));
    if (!knowsPostQuantum && allowsAlgorithm(options.allowedAlgorithms, 'ed25519-nkey'))
      return 'ed25519-nkey';
    const algorithm = postQuantumAlgorithmOf(options);
    if (algorithm !== undefined) return algorithm;
    throw new CalloutRefused(
      `Auth callout not available for account "${account}": allowed_algorithms has no post-quantum algorithm`,
    );
  }

  private signerOf(algorithm: KeyAlgorithm): Signer {
    const known = this.signers.get(algorithm);
    if (known !== undefined) return known;
    const { random } = this.host;
    const keyPair = KeyPair.fromSeedBytes('server', random.bytes(32), algorithm);
    const signer = { keyPair, serverId: nkeyId(keyPair.publicKey) };
    this.signers.set(algorithm, signer);
    this.host.events?.addServerId(signer.serverId);
    return signer;
  }

  private async loadXWingKey(): Promise<BoxKey> {
    const { XWingKey } = await import('../../auth/post-quantum/x-wing-key.ts');
    const { random } = this.host;
    return (this.xWingKey ??= new XWingKey(random));
  }
}

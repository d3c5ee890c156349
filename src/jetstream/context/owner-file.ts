/**
 * A file beside the definition of a stream says which assignment of a cluster the stream's files belong to. The time in
 * the definition cannot say that: nats-server writes its own clock there, or that of a backup, and its older versions
 * give an assignment a new time with every repeated create. nats-server ignores the file, and removes it with the stream.
 *
 * The file also names the Raft group whose log may be ahead of these files. For that purpose a replicated consumer has one too.
 */

import { textOf } from '../../base/foreign-json.ts';
import { parseRfc3339, rfc3339 } from '../../base/rfc3339.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import { SmallFile } from '../../store/small-file.ts';
import { isAssetName } from '../config/asset-names.ts';

/** Tells a stream or consumer from others that had its name. Each part may change in its life, but not all at once. */
export interface AssetId {
  readonly createdNs: bigint;
  /** The name of its Raft group. Empty: unknown. */
  readonly group: string;
  /** The subject on which the leader of a stream is asked for messages. Empty: unknown, or a consumer. */
  readonly sync: string;
}

/**
 * `detached`: they were taken out of their cluster, and may have changed without it. `offered`: the same, or they never
 * had one; and the operator wants the cluster of their server to adopt them.
 */
export type RecordedOwner = (AssetId & { readonly isReplicated: boolean }) | 'detached' | 'offered';

export interface Ownership {
  /** Undefined: there is no file, or it is damaged. */
  readonly owner?: RecordedOwner;
  /** The Raft group whose log may have more than the files. A detached replica has one until it has taken the rest of that log. */
  readonly logName?: string | undefined;
}

export const ownerFile = new SmallFile<Ownership>({
  name: storeNames.owner,
  ifMissing: {},
  ifDamaged: {},
  decode({ detached, offered, created, group, sync, replicated }) {
    const isReplicated = replicated === true;
    const logName = isReplicated && isAssetName(textOf(group)) ? textOf(group) : undefined;
    if (detached === true) return { owner: offered === true ? 'offered' : 'detached', logName };
    const createdNs = parseRfc3339(textOf(created));
    if (createdNs === undefined) return { logName };
    const owner = { createdNs, group: textOf(group), sync: textOf(sync), isReplicated };
    return { owner, logName };
  },
  encode({ owner, logName }) {
    if (owner === 'offered') return { detached: true, offered: true };
    if (typeof owner !== 'object')
      return { detached: true, ...(logName && { group: logName, replicated: true }) };
    const { createdNs, group, sync, isReplicated: replicated } = owner;
    return { created: rfc3339(createdNs), group, sync, replicated };
  },
});

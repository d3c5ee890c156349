/**
 * What a reload does to remotes: those that are gone are closed, new ones connected to, others enabled, disabled or
 * given another compression. Whatever else may not change was refused before (options/reload/reload-rules.ts).
 */
import { isDeepStrictEqual } from 'node:util';
import { closeReasons } from '../../connection/close-reason.ts';
import { remoteName } from '../../options/rows/leaf-remote-name.ts';
import type {
  CompressionOptions,
  LeafNodeOptions,
  RemoteLeafOptions,
} from '../../options/types.ts';
import type { Logger } from '../../platform/logger.ts';
import { compressionModes } from '../compression.ts';
import type { LeafNode } from './leaf-node.ts';
import type { Remote } from './remote.ts';

export interface ReloadedLeafNodes {
  readonly logger: Logger;
  readonly remotes: readonly Remote[];
  readonly leafs: Iterable<LeafNode>;
  readonly remoteOf: (leaf: LeafNode) => Remote | undefined;
}

/** Returns the remotes that stay, and the options of those that are new. */
export function reloadRemotes(
  { logger, remotes, leafs, remoteOf }: ReloadedLeafNodes,
  old: LeafNodeOptions,
  next: LeafNodeOptions,
): { kept: Remote[]; added: RemoteLeafOptions[] } {
  const added = new Map(next.remotes.map((options) => [remoteName(options, false), options]));
  const kept: Remote[] = [];
  const starting: Remote[] = [];
  const changed = new Set<Remote>();
  for (const remote of remotes) {
    const name = remoteName(remote.options, false);
    const shown = `LeafNode Remote ${remoteName(remote.options, true)}`;
    const options = added.get(name);
    if (options === undefined) {
      remote.stop();
      logger.notice(`Reloaded: ${shown} removed`);
      continue;
    }
    added.delete(name);
    kept.push(remote);
    const before = remote.options;
    remote.options = options;
    if (!isDeepStrictEqual(before.compression, options.compression)) {
      changed.add(remote);
      logger.notice(`Reloaded: ${shown} Compression value is: ${shownMode(options.compression)}`);
    }
    if (before.disabled === options.disabled) continue;
    logger.notice(`Reloaded: ${shown} Disabled value is: ${options.disabled}`);
    if (options.disabled) remote.pause();
    else starting.push(remote);
  }
  const listens = !isDeepStrictEqual(old.compression, next.compression);
  if (listens) {
    logger.notice(`Reloaded: LeafNode Compression value is: ${shownMode(next.compression)}`);
  }
  for (const leaf of [...leafs]) {
    const remote = remoteOf(leaf);
    const compression = remote === undefined ? next.compression : remote.options.compression;
    if (remote !== undefined && !remote.wanted) leaf.connection.close(closeReasons.clientClosed);
    else if (remote === undefined ? listens : changed.has(remote)) adapt(leaf, compression);
  }
  for (const remote of starting) remote.start();
  return { kept, added: [...added.values()] };
}

/** Between levels a connection may change by itself; for anything else both ends must agree anew. */
function adapt(leaf: LeafNode, options: CompressionOptions): void {
  const { notSupported, off, accept } = compressionModes;
  const { mode } = options;
  if (leaf.compression === notSupported || leaf.compression === mode) return;
  if (leaf.compression === off || mode === off || mode === accept) {
    leaf.connection.close(closeReasons.clientClosed);
  } else leaf.useCompression(options);
}

function shownMode({ mode, rttThresholdsNs }: CompressionOptions): string {
  const thresholds = rttThresholdsNs.map((ns) => `${Number(ns) / 1e6}ms`).join(' ');
  return `{${mode} [${thresholds}]}`;
}

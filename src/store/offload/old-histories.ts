/**
 * The earlier histories of a stream, as its leader sees them. It claims the objects that it has inherited from them, and reports them
 * until the operator discards them.
 *
 * A stream that was created again after its definition was lost has a new id, and so no ancestors. To find its predecessor, each
 * history has an empty object `names/<hash of the stream's name>-<time of creation>-<history>`.
 */
import { type Ancestor, historiesOf, isOffloadId } from '../lineage.ts';
import { claimKey, type Folder, listFolder } from './bucket-keys.ts';
import { releaseClaims } from './deletions.ts';
import type { OffloadContext } from './offload-context.ts';
import { readOwner } from './owner-object.ts';
import { putJson } from './small-objects.ts';

const namesakesMax = 10;

export class OldHistories {
  /** Those that have objects and are not discarded. */
  reported: readonly string[] = [];
  private readonly context: OffloadContext;
  private namesakes: readonly string[] = [];

  constructor(context: OffloadContext) {
    this.context = context;
  }

  /** Rejects if the bucket fails. */
  async update(isInBucket: boolean): Promise<void> {
    const { host, owner, objects, signal } = this.context;
    const { lineage } = owner;
    const found: string[] = [];
    if (!objects.isKnown) await objects.refresh();
    for (const ancestor of lineage.ancestors) {
      const { history } = ancestor;
      const folder = await listFolder(host.bucket, history, signal);
      const hasObjects = objects.all.some((one) => one.history === history && one.isListed);
      // A store that loses its lineage finds the later histories by their claims in the first one.
      const isOver =
        folder.isDiscarded && !hasObjects && !this.needs(ancestor) && history !== lineage.id;
      if (isOver) await this.forget(ancestor);
      else await this.claim(ancestor, folder);
      if (hasObjects && !folder.isDiscarded) found.push(history);
    }
    // The name of a stream that was just deleted is still there for a moment.
    const before = this.namesakes;
    this.namesakes = await this.findNamesakes(isInBucket);
    this.reported = [...found, ...this.namesakes.filter((one) => before.includes(one))];
  }

  private needs({ through }: Ancestor): boolean {
    const { store } = this.context;
    const range = { first: 1, last: through };
    return store.hasAny(range) || store.keepsRemoved(range);
  }

  /** A claim up to sequence 0 keeps no object, but still shows that the history has a successor. */
  private async claim(ancestor: Ancestor, { claims }: Folder): Promise<void> {
    const { host, owner, store, signal } = this.context;
    const { history } = owner.lineage;
    const key = claimKey(ancestor.history, history, this.needs(ancestor) ? ancestor.through : 0);
    const own = claims.filter(({ by }) => by === history);
    if (!own.some((one) => one.key === key))
      await putJson(host.bucket, key, { holder: `the history ${history}` }, signal);
    for (const outdated of own.filter((one) => one.key !== key)) {
      await store.makeDurable();
      await host.bucket.delete(outdated.key, signal);
    }
  }

  private async forget({ history }: Ancestor): Promise<void> {
    const { host, owner, signal } = this.context;
    await releaseClaims(host.bucket, history, owner.lineage.history, signal);
    const ancestors = owner.lineage.ancestors.filter((one) => one.history !== history);
    if (owner.role === 'leader' && owner.mayWrite())
      owner.changeLineage({ ...owner.lineage, ancestors });
  }

  private async findNamesakes(isInBucket: boolean): Promise<string[]> {
    const {
      host,
      owner: { nameKey, lineage },
      signal,
    } = this.context;
    const [prefix, created] = nameKey.split('-');
    const keys = (await host.bucket.list(`${prefix}-`, signal)).map(({ key }) => key);
    if (isInBucket && !keys.includes(nameKey)) await putJson(host.bucket, nameKey, {}, signal);
    const found: string[] = [];
    for (const key of keys.sort().slice(-namesakesMax)) {
      const [, itsCreated, history = ''] = key.split('-');
      // A stream that was restored from the bucket has the time of its original.
      if (itsCreated === created || !isOffloadId(history) || historiesOf(lineage).includes(history))
        continue;
      const itsOwner = await readOwner(host.bucket, history, signal);
      // One that has outlived the creation of this stream belongs to another cluster with the same name.
      if (itsOwner !== undefined && itsOwner.renewedMs < Number(created)) found.push(history);
    }
    return found;
  }
}

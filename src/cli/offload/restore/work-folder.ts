/**
 * `<store_dir>/jetstream.restore/<id>`, where the copy is made. It is a store of its own, with its own journal, in which no server looks.
 * So an unfinished stream is never served, and stays for the next attempt even if the server runs in between.
 */

import { dirname } from 'node:path';
import { ownerFile } from '../../../jetstream/context/owner-file.ts';
import { restoredNote } from '../../../jetstream/stream/restored-note.ts';
import { gapEndAfter } from '../../../jetstream/stream/sequence-gap.ts';
import { namesIn, removeIfThere, removeTree } from '../../../platform/files/read-if-there.ts';
import { makeDirectory } from '../../../platform/files/replace-file.ts';
import { journalDirectoryName } from '../../../store/commit/open-committer.ts';
import { directoryPermissions } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestorePlan } from './restore-plan.ts';
import { Basis, type RestoreState, stateFile } from './restore-state.ts';
import { streamPath, type TargetStore } from './target-store.ts';

export class WorkFolder {
  readonly directory: string;
  readonly target: TargetStore;
  private readonly context: RestoreContext;

  constructor(context: RestoreContext, target: TargetStore) {
    this.context = context;
    this.target = target;
    this.directory = `${target.directory}.restore/${context.request.id}`;
  }

  readState(): Promise<RestoreState | undefined> {
    return stateFile.read(this.target.disk, this.directory);
  }

  save(state: RestoreState): Promise<void> {
    return stateFile.replace(this.target.disk, this.directory, state);
  }

  /** Continues an earlier attempt if that leads to the same stream, and otherwise discards it. */
  async begin(plan: RestorePlan, account: string): Promise<RestoreState> {
    const { host } = this.context;
    const fresh = this.freshState(plan, account);
    const earlier = await this.readState();
    if (earlier !== undefined && (await this.hasFiles(earlier))) {
      if (this.fits(earlier, fresh, plan)) {
        host.say(`Continuing the earlier restore after sequence ${earlier.through}.`);
        return earlier;
      }
      host.say('The earlier restore had other objects or options, so this one begins anew.');
    }
    await this.discard(earlier);
    await makeDirectory(this.target.disk, this.directory, directoryPermissions);
    await this.save(fresh);
    return fresh;
  }

  private freshState(plan: RestorePlan, account: string): RestoreState {
    return {
      id: this.context.host.random.bytes(16).toString('hex'),
      account,
      stream: plan.description.config.name,
      cipher: this.target.encryptionOf(account)?.cipher ?? '',
      step: 'copying',
      through: 0,
      basis: new Basis(plan).through(0),
      messages: 0,
      hash: 0,
      skipped: [],
      isTrimmed: false,
    };
  }

  private fits(earlier: RestoreState, fresh: RestoreState, plan: RestorePlan): boolean {
    const { skipsDamaged, liftsLimits } = this.context.request;
    const { step, through, basis, skipped, isTrimmed } = earlier;
    return (
      (['account', 'stream', 'cipher'] as const).every((key) => earlier[key] === fresh[key]) &&
      (step === 'copying' ? through <= plan.last : through === plan.last) &&
      basis === new Basis(plan).through(through) &&
      (skipped.length === 0 || skipsDamaged) &&
      !(isTrimmed && liftsLimits)
    );
  }

  private async hasFiles(state: RestoreState): Promise<boolean> {
    const names = await namesIn(this.target.disk, this.streamDirectory(state));
    return names.length > 0 && !names.includes(storeNames.unfinished);
  }

  private streamDirectory({ account, stream }: RestoreState): string {
    return `${this.directory}/${streamPath(account, stream)}`;
  }

  /** Gives up an attempt. Its objects are deleted too, unless its files may have been moved to a store. */
  async discard(state: RestoreState | undefined): Promise<void> {
    if (state === undefined || state.step === 'moving' || !(await this.hasFiles(state)))
      return this.remove();
    await this.target.giveUpObjects(state, () => this.remove());
  }

  /** Call it when the copy is closed. */
  async moveToStore(state: RestoreState): Promise<void> {
    const journal = await namesIn(this.target.disk, `${this.directory}/${journalDirectoryName}`);
    if (journal.some((name) => name.endsWith('.journal')))
      throw new Error('the files of the stream could not be written completely');
    if (!this.target.isLive && (await this.target.isOfCluster()))
      await ownerFile.replace(this.target.disk, this.streamDirectory(state), { owner: 'offered' });
    const gapEnd = gapEndAfter(state.through, this.context.host.clock.nowMs());
    await restoredNote.replace(this.target.disk, this.streamDirectory(state), { gapEnd });
    state.step = 'moving';
    await this.save(state);
    await this.target.moveIn(this.streamDirectory(state), state);
    await this.remove();
  }

  /** The state goes first, so that the remains of an interrupted removal are never continued. */
  async remove(): Promise<void> {
    const { disk } = this.target;
    const { directory } = this;
    if ((await disk.stat(directory)) === undefined) return;
    await removeIfThere(disk, `${directory}/${stateFile.name}`);
    await disk.syncDirectory(directory);
    await removeTree(disk, directory);
    if ((await namesIn(disk, dirname(directory))).length === 0)
      await disk.rmdir(dirname(directory));
  }
}

/**
 * What a leader has only in its memory, on its way to the successor. Each note is a JSON object in an entry of type `handover`, at
 * the end of the leader's term. The notes count until a later leader has proposed anything, so no two leaders act on them.
 */
import { type Json, parseObject } from '../../base/foreign-json.ts';
import type { AppendEntry } from '../../raft/append-entry.ts';
import { entryTypes } from '../../raft/entry-list.ts';
import type { RaftGroup } from './driver/raft-group.ts';

export class HandoverNotes {
  private notes: Json[] = [];
  private term = 0;

  /** Hot. Call it for every entry that is applied. */
  apply({ entries, term }: AppendEntry): void {
    if (entries.areNormal && this.notes.length === 0) return;
    for (let at = entries.start; at < entries.end; at = entries.endAt(at)) {
      const type = entries.typeAt(at);
      const isOfLeader =
        type === entryTypes.handover || type === entryTypes.normal || type === entryTypes.config;
      if (isOfLeader && term !== this.term && this.notes.length > 0) this.take();
      if (type !== entryTypes.handover) continue;
      this.term = term;
      this.notes.push(parseObject(entries.entryAt(at).data.toString()) ?? {});
    }
  }

  /** Returns the notes and forgets them. */
  take(): Json[] {
    return this.notes.splice(0);
  }
}

export function proposeNotes(group: Pick<RaftGroup, 'propose'>, notes: readonly Json[]): void {
  for (const note of notes) group.propose(Buffer.from(JSON.stringify(note)), entryTypes.handover);
}

/** Has the streams and consumers of the options created: at the start, and anew at each reload. */
import { checkDeclarations } from '../../jetstream/declared/check-declarations.ts';
import { declarationsOf } from '../../jetstream/declared/declaration.ts';
import { DeclaredAssets } from '../../jetstream/declared/declared-assets.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';

const leaderWaitMs = 60_000;

export class ServerDeclarations {
  private assets: DeclaredAssets | undefined;

  /** Resolves with what is wrong. A single server has created them by then; in a cluster that goes on in the background. */
  async follow(js: JetStream, isStart: boolean): Promise<string | undefined> {
    const declarations = declarationsOf(js.host.options);
    const error = checkDeclarations(declarations, (name) => js.account(name));
    if (error !== undefined) return `declared ${error}`;
    const hasTried = !isStart && js.declared?.hasTried !== false;
    this.close();
    const assets = declarations.length === 0 ? undefined : new DeclaredAssets(js, declarations);
    this.assets = assets;
    js.declared = assets;
    if (assets === undefined) return undefined;
    assets.hasTried = hasTried;
    const group = clusterOf(js)?.meta.group;
    if (group === undefined) await assets.tryOnce();
    else {
      void assets.keepTrying(async () => {
        // Nothing would be waited for any more.
        if (group.isClosed || group.error !== undefined) assets.close();
        return group.changes.until(() => group.isCurrent, leaderWaitMs);
      });
    }
    return group === undefined ? assets.missing : undefined;
  }

  close(): void {
    this.assets?.close();
  }
}

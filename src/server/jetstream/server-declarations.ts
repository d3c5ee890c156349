/** Has the streams and consumers of the options created: at the start, and anew at each reload. */
import { checkDeclarations } from '../../jetstream/declared/check-declarations.ts';
import { declarationsOf, failureText } from '../../jetstream/declared/declaration.ts';
import { DeclaredAssets } from '../../jetstream/declared/declared-assets.ts';
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';

const leaderWaitMs = 60_000;

export class ServerDeclarations {
  private assets: DeclaredAssets | undefined;

  /**
   * A single server has created them when it resolves; in a cluster that goes on in the background. What fails is logged and
   * counted. Resolves with the error that ends the start, which only `needsDeclared` asks for.
   */
  async follow(js: JetStream, isStart: boolean): Promise<string | undefined> {
    const declarations = declarationsOf(js.host.options);
    const invalid = checkDeclarations(declarations, (name) => js.account(name));
    const isStrict = isStart && js.host.options.needsDeclared === true;
    const [first] = invalid;
    if (isStrict && first !== undefined) return failureText(...first);
    const hasTried = !isStart && js.declared?.hasTried !== false;
    this.close();
    const assets =
      declarations.length === 0 ? undefined : new DeclaredAssets(js, declarations, invalid);
    this.assets = assets;
    js.declared = assets;
    if (assets === undefined) return undefined;
    assets.hasTried = hasTried;
    const group = clusterOf(js)?.meta.group;
    if (group === undefined) {
      // With streams in the store, a refusal may follow from what a client did.
      const isEmpty = [...js.accounts.values()].every(({ streams }) => streams.size === 0);
      await assets.tryAlone();
      return isStrict && isEmpty ? assets.missing : undefined;
    }
    void assets.keepTrying(async () => {
      // Nothing would be waited for any more.
      if (group.isClosed || group.faults.error !== undefined) assets.close();
      return group.changes.until(() => group.isCurrent, leaderWaitMs);
    });
    return undefined;
  }

  close(): void {
    this.assets?.close();
  }
}

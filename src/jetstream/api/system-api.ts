/**
 * API requests of the system account. It has no streams: what it asks for itself is refused. It may purge whole
 * accounts. Directives for the leader of a cluster stay unanswered on a single server, as in nats-server.
 */
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { apiError } from '../errors/error-table.ts';
import { type ApiRequest, apiPrefix } from '../local/api-listener.ts';
import { deleteStream } from '../local/delete-stream.ts';
import type { JetStream } from '../local/jetstream.ts';
import type { JsAccount } from '../local/js-account.ts';
import type { ApiDispatch } from './dispatch.ts';

const purgePrefix = 'ACCOUNT.PURGE.';
const forLeaders = /^(?:META\.|SERVER\.|ACCOUNT\.)/;

export class SystemApi {
  private readonly js: JetStream;
  private readonly dispatch: ApiDispatch;
  private purging: Promise<void> = Promise.resolve();

  constructor(js: JetStream, dispatch: ApiDispatch) {
    this.js = js;
    this.dispatch = dispatch;
  }

  process(request: ApiRequest): void {
    const asked = request.subject.slice(apiPrefix.length);
    const name = asked.startsWith(purgePrefix) ? asked.slice(purgePrefix.length) : '';
    if (asked === 'INFO') this.dispatch.process(request);
    else if (name !== '' && !name.includes('.')) {
      this.purging = this.purging.then(() => this.purge(request, utf8FromLatin1(name)));
    } else if (!forLeaders.test(asked) && request.from !== undefined) {
      const error = apiError('JSNotEnabledForAccount').body();
      this.dispatch.reply(request, 'system_response', { error });
    }
  }

  private async purge(request: ApiRequest, name: string): Promise<void> {
    let members: object = { initiated: true };
    try {
      await this.purgeAccount(name);
    } catch (error) {
      const { message } = error as Error;
      members = { error: apiError('JSStreamGeneralError', message).body() };
    }
    this.dispatch.reply(request, 'account_purge_response', members);
  }

  /**
   * Its streams, and then whatever else its folder holds: in its place among the changes of the account, or while nobody has the
   * files.
   */
  private async purgeAccount(name: string): Promise<void> {
    if (/[/\\\0]/.test(name) || name.startsWith('.')) {
      throw new Error('account name can not contain path separators');
    }
    const { host } = this.js;
    const account = this.js.account(name);
    const known = host.account(name) !== undefined;
    host.logger.notice(
      `Purge request for account ${name} (streams: ${account?.streams.size ?? 0}, hasAccount: ${known})`,
    );
    if (account === undefined) await this.js.afterLeft(name, () => this.removeFolder(name));
    else await account.life.change(undefined, () => this.purgeStreams(account));
  }

  private async purgeStreams(account: JsAccount): Promise<void> {
    if (account.restoring.size > 0) throw new Error('a stream is being restored');
    for (const stream of [...account.streams.values()]) await deleteStream(stream);
    account.offline.clear();
    account.offlineConsumers.clear();
    await this.removeFolder(account.name);
  }

  private async removeFolder(account: string): Promise<void> {
    const { host, storeDir } = this.js;
    const directory = `${storeDir}/${account}`;
    if ((await host.disk.stat(directory)) === undefined) return;
    await removeTree(host.disk, directory);
    await host.disk.syncDirectory(storeDir);
  }
}

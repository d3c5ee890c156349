/** Listens for the requests of operator-apis.ts. Other accounts reach these subjects too, and get no answer. */

import { decodeClientInfo } from '../../../connection/client-info.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import { requestInfoHeader } from '../../../deliver/service-imports.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { ApiCall } from '../../api/api-call.ts';
import { requiresHigherApiLevel } from '../../context/required-api-level.ts';
import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import { type ApiRequest, apiPrefix } from '../../local/api-listener.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart } from '../cluster-part.ts';
import { accountOf } from '../group/assignment.ts';
import type { OperatorApi } from './operator-apis.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'system' | 'responses' | 'isStopped'>;

export class OperatorRequests implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly apis: readonly OperatorApi[];
  private ofLeader: Subscription[] = [];

  constructor(cluster: ClusterView, apis: readonly OperatorApi[]) {
    this.cluster = cluster;
    this.apis = apis;
    for (const api of apis) if (api.isForAll) this.listen(api);
  }

  onMetaLeader(leads: boolean): void {
    for (const sub of this.ofLeader.splice(0)) this.cluster.system.unsubscribe(sub);
    if (leads)
      this.ofLeader = this.apis.filter((api) => !api.isForAll).map((api) => this.listen(api));
  }

  private listen(api: OperatorApi): Subscription {
    const { system } = this.cluster;
    return system.subscribe(apiPrefix + api.subject, (subject, reply, header, payload, from) => {
      void this.process(api, { account: system.account, subject, reply, header, payload, from });
    });
  }

  private async process(api: OperatorApi, heard: ApiRequest): Promise<void> {
    const { js, isStopped } = this.cluster;
    const info = heard.header && headerValue(heard.header, requestInfoHeader);
    const client = info === undefined ? { acc: heard.account.name } : decodeClientInfo(info);
    if (isStopped || client === undefined) return;
    const request = { ...heard, client };
    const call = new ApiCall(js, undefined, request);
    const asking = accountOf({ client });
    if (asking !== heard.account.name && !(api.isForOwner && asking === call.token(3))) return;
    const response = await this.responseOf(api, call);
    if (response !== undefined) this.cluster.responses.reply(request, api.type, response);
  }

  private async responseOf(api: OperatorApi, call: ApiCall): Promise<object | undefined> {
    try {
      if (requiresHigherApiLevel(call.request.header)) throw apiError('JSRequiredApiLevel');
      return await api.handle(call);
    } catch (error) {
      if (error instanceof LeadershipLost) return undefined;
      const reported =
        error instanceof ApiError ? error : apiError('JSRaftGeneral', (error as Error).message);
      return { error: reported.body(), ...api.whenFailed };
    }
  }
}

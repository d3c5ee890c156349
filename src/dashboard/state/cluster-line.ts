/** A user of the system account gets the documents of the whole cluster, over the connection of the login. */
import { dashboardSubject, type Status } from '../../monitor/dashboard/documents.ts';
import { session } from '../client/session.ts';

/** Before the wait for a document ends: the monitoring port is asked then. */
const timeoutMs = 8000;

let server: Pick<Status, 'id' | 'systemAccount'> | undefined;

export function followServer(status: Status): void {
  server = status;
}

/** Undefined: nobody has logged in who may see it, or it did not come. */
export async function askForCluster<Document>(path: string): Promise<Document | undefined> {
  const { client, account, problem } = session.value;
  if (!client || problem || !server?.systemAccount || account !== server.systemAccount) return;
  return client
    .request(dashboardSubject(server.id), path, { timeout: timeoutMs })
    .then((response) => response.json<{ data?: Document }>().data)
    .catch(() => undefined);
}

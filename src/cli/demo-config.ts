/** The servers of `tnatsd demo`: their configuration files, and what the user is told about them. */

/** Each is the first of three ports. */
export interface DemoPorts {
  readonly client: number;
  readonly http: number;
  readonly cluster: number;
}

export const demoNames = ['n1', 'n2', 'n3'] as const;

export function demoConfig(index: number, { client, http, cluster }: DemoPorts): string {
  const name = demoNames[index];
  const routes = demoNames.map((_, i) => `"nats://route:route@127.0.0.1:${cluster + i}"`);
  return `server_name: ${name}
listen: "127.0.0.1:${client + index}"
http: "127.0.0.1:${http + index}"
log_file: "${name}.log"
dashboard_login: true
monitor_cluster: true

jetstream { store_dir: "${name}" }

cluster {
  name: demo
  listen: "127.0.0.1:${cluster + index}"
  authorization { user: route, password: route }
  routes: [${routes.join(', ')}]
}

accounts {
  APP { jetstream: enabled, users: [{ user: app, password: app }] }
  SYS { users: [{ user: admin, password: admin }] }
}
system_account: SYS
no_auth_user: app
`;
}

export function demoSummary(
  { client, http }: DemoPorts,
  pids: readonly number[],
  folder: string,
): string {
  const rows = demoNames.map(
    (name, i) =>
      `  ${name}  nats://127.0.0.1:${client + i}  http://127.0.0.1:${http + i}/ui  process ${pids[i]}`,
  );
  return `A cluster of three servers is ready:

${rows.join('\n')}

Clients need no login. To read messages in the dashboard, log in as app with the password app.
For the system account, log in as admin with the password admin.
Configuration files, logs and data are in ${folder}
Ctrl-C stops the servers and deletes that directory.
`;
}

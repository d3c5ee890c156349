/** The soak of replication, where one of the three servers is nats-server: `npm run soak -- <minutes> mixed-one`. */
import { soakReplication } from '../replication/soak/replication-soak.ts';

await soakReplication(1);

/** The soak of replication, where two of the three servers are nats-server: `npm run soak -- <minutes> mixed-two`. */
import { soakReplication } from '../replication/soak/replication-soak.ts';

await soakReplication(2);

/** Three servers with replicated streams under load and faults: `npm run soak -- <minutes> replication`. */
import { soakReplication } from '../replication/soak/replication-soak.ts';

await soakReplication(0);

/** The soak of replication with `durability: replicated`: `npm run soak -- <minutes> durability`. */
import { soakReplication } from '../replication/soak/replication-soak.ts';

await soakReplication(0, 'durability: replicated');

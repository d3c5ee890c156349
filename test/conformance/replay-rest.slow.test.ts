/** The recorded sessions that replay.slow.test.ts leaves out, and all of them in pieces. */
import { replaySessions } from './replay-sessions.ts';

replaySessions('rest');

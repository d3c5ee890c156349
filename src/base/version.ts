/** Clients gate features on it. */
export const natsVersion: string = '2.15.4';

/** Our own version; `package.json` says the same (a test compares them). */
export const tnatsdVersion: string = '0.10.0';

/** Client protocol level and JetStream API level of that version. */
export const natsProtocol = 1;
/** Between servers: those from 3 on follow traced messages. */
export const peerProtocol = 3;
export const tracingProtocol = 3;
export const apiLevel = 5;

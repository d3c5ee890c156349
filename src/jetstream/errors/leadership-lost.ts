/** What was proposed may be committed by the next leader, or not. Nobody can tell a client either: it hears nothing. */
export class LeadershipLost extends Error {
  constructor() {
    super('this server is no longer the leader');
    this.name = 'LeadershipLost';
  }
}

/** Nothing of the request was proposed, so the successor can carry it out. */
export class LeftToSuccessor extends LeadershipLost {}

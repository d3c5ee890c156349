/**
 * Every request that a client can send to JetStream, with its check. In a pattern, `<stream>` and `<consumer>` stand for those names.
 * A user with rights is refused whatever has no row. test/rights/table.test.ts fails for a request of the server that has none.
 */
import { checkCreate, checkOwns, checkPull, checkUses } from './consumer-checks.ts';
import { checkDirectGet, checkGet } from './get-checks.ts';
import { type Allowance, type Inquiry, type Review, refuse } from './inquiry.ts';
import { checkWrite } from './publish-checks.ts';
import {
  checkInfo,
  checkManages,
  checkPurge,
  checkRestore,
  checkSees,
  checkSnapshot,
  checkStreamConfig,
} from './stream-checks.ts';

/** How the client expects to hear of an error. Clients take any response to an acknowledgement for a success, except "no responders". */
export type Form = 'json' | 'status' | 'no responders';

export interface Row {
  readonly pattern: string;
  readonly form: Form;
  /** An allowance holds for a while, for the same consumer. Deliveries are checked again, and these requests are frequent. */
  readonly lasts: boolean;
  check(inquiry: Inquiry): Allowance;
}

function row(pattern: string, check: Row['check'], form: Form = 'json', lasts = false): Row {
  return { pattern, check, form, lasts };
}

const anyRight = 'any right';
const checkAnyone = ({ policy }: Inquiry): Allowance => ({
  rule: policy.hasRights ? anyRight : '',
});

function checkOperator({ policy }: Inquiry): Allowance {
  return policy.hasRights ? refuse('no right allows this request') : { rule: '' };
}

function streamList(review: Review): Row['check'] {
  return ({ policy }) => (policy.hasRights ? { rule: anyRight, review } : { rule: '' });
}

function consumerList(review: Review): Row['check'] {
  return (inquiry) => {
    const { rule } = checkSees(inquiry);
    const { scope } = inquiry;
    return scope === undefined || scope.manages !== undefined ? { rule } : { rule, review };
  };
}

function write(prefix: string): Row['check'] {
  return (inquiry) => checkWrite(inquiry, prefix + inquiry.place.rest);
}

/** Below `$JS.API.`, or the same prefix of a domain. */
export const apiRows: readonly Row[] = [
  row('DIRECT.GET.<stream>.>', checkDirectGet, 'status'),
  row('DIRECT.GET.<stream>', checkDirectGet, 'status'),
  row('CONSUMER.MSG.NEXT.<stream>.<consumer>', checkPull, 'status', true),
  row('INFO', checkAnyone),

  row('STREAM.NAMES', streamList('stream names')),
  row('STREAM.LIST', streamList('stream infos')),
  row('STREAM.INFO.<stream>', checkInfo),
  row('STREAM.MSG.GET.<stream>', checkGet),
  row('STREAM.CREATE.<stream>', checkStreamConfig),
  row('STREAM.UPDATE.<stream>', checkStreamConfig),
  row('STREAM.DELETE.<stream>', checkManages),
  row('STREAM.PURGE.<stream>', checkPurge),
  row('STREAM.MSG.DELETE.<stream>', checkManages),
  row('STREAM.SNAPSHOT.<stream>', checkSnapshot),
  row('STREAM.RESTORE.<stream>', checkRestore),
  row('STREAM.LEADER.STEPDOWN.<stream>', checkManages),
  row('STREAM.CANCEL_MOVE.<stream>', checkManages),
  row('STREAM.PEER.REMOVE.<stream>', checkManages),
  row('STREAM.PEER.EVACUATE.<stream>', checkManages),

  row('CONSUMER.NAMES.<stream>', consumerList('consumer names')),
  row('CONSUMER.LIST.<stream>', consumerList('consumer infos')),
  row('CONSUMER.CREATE.<stream>', checkCreate),
  row('CONSUMER.CREATE.<stream>.<consumer>', checkCreate),
  row('CONSUMER.CREATE.<stream>.<consumer>.>', checkCreate),
  row('CONSUMER.DURABLE.CREATE.<stream>.<consumer>', checkCreate),
  row('CONSUMER.INFO.<stream>.<consumer>', checkUses),
  row('CONSUMER.DELETE.<stream>.<consumer>', checkOwns),
  row('CONSUMER.PAUSE.<stream>.<consumer>', checkOwns),
  row('CONSUMER.RESET.<stream>.<consumer>', checkOwns),
  row('CONSUMER.UNPIN.<stream>.<consumer>', checkOwns),
  row('CONSUMER.LEADER.STEPDOWN.<stream>.<consumer>', checkManages),
  row('CONSUMER.PEER.REMOVE.<stream>.<consumer>', checkManages),
  row('CONSUMER.PEER.EVACUATE.<stream>.<consumer>', checkManages),

  row('META.>', checkOperator),
  row('SERVER.>', checkOperator),
  row('ACCOUNT.>', checkOperator),

  row('$KV.>', write('$KV.')),
  row('$O.>', write('$O.')),
];

/** `+NXT` acknowledges a message, and asks for the next ones. */
export const nextRow = row('$JS.ACK with +NXT', checkPull, 'status', true);

/** Whole subjects. */
export const otherRows: readonly Row[] = [
  row('$JS.ACK.<stream>.<consumer>.*.*.*.*.*', checkUses, 'no responders', true),
  row('$JS.ACK.*.*.<stream>.<consumer>.*.*.*.*.>', checkUses, 'no responders', true),
  row('$JS.FC.<stream>.<consumer>.*', checkUses, 'no responders', true),
  row('$JS.FC.*.*.<stream>.<consumer>.*', checkUses, 'no responders', true),
  row('$JS.SNAPSHOT.ACK.<stream>.>', checkManages, 'no responders'),
  row('$JS.SNAPSHOT.RESTORE.>', checkOperator),
  row('$KV.>', write('$KV.')),
  row('$O.>', write('$O.')),
];

/** INFO: nothing → usage and limits of the account. */

import { accountInfo } from '../local/account-info.ts';
import type { ApiHandler } from './api-handler.ts';

export const accountInfoApi: ApiHandler = {
  subjects: ['INFO'],
  type: 'account_info_response',
  reads: true,
  handle: ({ account }) => ({ ...accountInfo(account) }),
};

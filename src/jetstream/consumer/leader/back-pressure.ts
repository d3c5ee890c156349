/** How long a consumer waits for a receiver that has much unsent, in milliseconds. */
export const backPressureMs = 2;

/** `meseta/xstate`: the copy of XState that runs statecharts, so that a project needs no second one. */
export * from 'xstate'

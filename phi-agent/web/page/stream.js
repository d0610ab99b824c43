// Browsers open only six connections to a server. So one tab reads the stream for all tabs.

/** The server sends a message at least every two seconds. */
const SILENCE_MAX_MS = 4000;
const RETRY_MS = 1000;

/** @typedef {Partial<State> & { lost?: boolean }} Message */

/**
 * Calls `onChange` after each message.
 * @type {(onChange: (news: News) => void) => void}
 */
export function subscribe(onChange) {
  const tabs = new BroadcastChannel(location.pathname);
  /** @type {Message} */
  let known = {};
  /** @type {EventSource | undefined} */
  let source;
  let timer = 0;

  /** @type {(message: Message) => void} */
  function receive(message) {
    known = { ...known, ...message };
    clearTimeout(timer);
    timer = setTimeout(
      onSilence,
      source && known.lost && source.readyState === source.CLOSED ? RETRY_MS : SILENCE_MAX_MS,
    );
    const isWhole = known.answer && known.tiles && known.timeline && known.links;
    onChange({
      state: isWhole && /** @type {State} */ (known),
      isLost: known.lost ?? false,
      outage: known.outage ?? null,
      demo: known.demo,
    });
  }

  /** @type {(message: Message) => void} */
  function share(message) {
    tabs.postMessage(message);
    receive(message);
  }

  function onSilence() {
    // The browser may have frozen the tab that reads the stream.
    if (source) connect();
    else if (!document.hidden) lead(true);
    receive({ lost: true });
  }

  function connect() {
    source?.close();
    source = new EventSource("stream");
    source.onmessage = ({ data }) => share({ ...JSON.parse(data), lost: false });
    source.onerror = () => {
      source?.close();
      share({ lost: true });
    };
  }

  let waiting = new AbortController();

  /** @type {(steal: boolean) => void} */
  function lead(steal) {
    waiting.abort();
    const { signal } = (waiting = new AbortController());
    // The promise never settles: this tab leads until it closes, or another one takes over.
    navigator.locks
      .request(location.pathname, steal ? { steal } : { signal }, () => new Promise(connect))
      .catch((/** @type {DOMException} */ error) => {
        if (signal.aborted) return;
        // Browsers that block site data have no locks.
        if (error.name !== "AbortError") return connect();
        source?.close();
        source = undefined;
        lead(false);
      });
  }

  tabs.onmessage = ({ data }) => {
    if (data !== "hello") receive(data);
    else if (source) tabs.postMessage(known);
  };
  tabs.postMessage("hello");
  lead(false);
  receive({});
}

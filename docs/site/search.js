// Starts the theme's search from a folder. A page at file:// may not load a worker from a file, and the theme's own remedy
// comes from a CDN. So package/manual.py appends the worker's program to this file, as the constant SEARCH_WORKER.

// Runs in the worker, before the theme's listener. The theme takes every word for a prefix, so the "a" and "do" of a
// question would find "Alternatives" and "Down". And it takes the dashes of an option for a syntax error.
function cleanQuery({data: message}) {
  const QUERY = 2;
  if (message.type !== QUERY) return;
  const words = message.data.split(/[\s?]+|--+/).filter((word) => word && lunr.stopWordFilter(word.toLowerCase()));
  if (words.length) message.data = words.join(" ");
}

// lunr merges the states of its automaton by a key that joins letters and numeric ids without a separator. With digits in the words,
// different states get one key, the automaton invents words, and each question that begins like one of them fails.
function separateKeys() {
  lunr.TokenSet.prototype.toString = function () {
    return this._str || JSON.stringify([this.final, Object.keys(this.edges).sort().map((label) => [label, this.edges[label].id])]);
  };
}

Worker = class extends Worker {
  constructor() {
    const program = [`addEventListener("message", ${cleanQuery});\n`, SEARCH_WORKER, `\n;(${separateKeys})();`];
    super(URL.createObjectURL(new Blob(program, {type: "text/javascript"})));
  }
};

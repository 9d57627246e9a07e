// The elements of the page

/** @param {string} id */
export const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const inputField = (id) => /** @type {HTMLInputElement} */ (element(id));

/**
 * Screen readers lose their place in a text that is replaced, so an equal one stays.
 * @param {string} id
 * @param {string} text
 */
export function setText(id, text) {
  if (element(id).textContent !== text) element(id).textContent = text;
}

using PuppeteerSharp;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>Reads the text of a page as the browser has laid it out.</summary>
internal static class BrowserText
{
    extension(IPage page)
    {
        /// <summary>The texts of some elements, without the blanks that the browser collapses.</summary>
        public Task<string[]> RenderedAsync(string selector) => page.EvaluateFunctionAsync<string[]>(
            "selector => [...document.querySelectorAll(selector)].map(each => each.innerText)", selector);

        /// <summary>Checks that no word in a right-to-left script has moved the signs and numbers around it.</summary>
        public async Task AssertLeftToRightAsync(string selector) => Assert.Empty(
            await page.EvaluateFunctionAsync<string[]>(
                """
                selector => [...document.querySelectorAll(selector)].filter(element => {
                  const texts = document.createTreeWalker(element, NodeFilter.SHOW_TEXT), range = new Range();
                  for (let before; texts.nextNode();) {
                    for (const {index} of texts.currentNode.data.matchAll(/[!-~]/g)) {
                      range.setStart(texts.currentNode, index);
                      range.setEnd(texts.currentNode, index + 1);
                      const box = range.getBoundingClientRect();
                      if (box.top === before?.top && box.left < before.left) return true;
                      before = box;
                    }
                  }
                }).map(element => element.textContent)
                """,
                selector));
    }
}

using PuppeteerSharp;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Play;

namespace RaftKv.SystemTests.Sim.Play;

/// <summary>The page of <c>play</c> in a browser, with its server. It opens paused.</summary>
internal sealed class PlayPage : IAsyncDisposable
{
    private const int MostSteps = 2000;
    private const int MostWaits = 6000;

    private readonly PlayServer _server;
    private readonly Task _serving;

    private PlayPage(IPage page, PlayServer server)
    {
        Page = page;
        _server = server;
        _serving = Task.Run(server.ServeAsync);
    }

    public IPage Page { get; }

    /// <param name="browser">The browser.</param>
    /// <param name="problems">Receives each error of the scripts, and each request to another server.</param>
    /// <param name="schedule">The run of the command line; null: none.</param>
    /// <param name="isDark">Whether the user prefers dark pages.</param>
    public static async Task<PlayPage> OpenAsync(
        Browser browser, IList<string> problems, Schedule? schedule = null, bool isDark = false)
    {
        var page = await browser.NewPageAsync(problems);
        var play = new PlayPage(page, PlayServer.Listen(new PlayApi(schedule ?? Playground.Empty), port: 0));
        var address = play._server.Address;
        page.Request += (_, sent) =>
        {
            if (sent.Request.Url.StartsWith("http", StringComparison.Ordinal)
                && !sent.Request.Url.StartsWith(address, StringComparison.Ordinal))
                problems.Add($"requests {sent.Request.Url}");
        };
        await page.SetViewportAsync(new ViewPortOptions { Width = 1280, Height = 680 });
        if (!Browser.IsFirefox)
        {
            await page.EmulateMediaFeaturesAsync(
            [
                new() { MediaFeature = MediaFeature.PrefersReducedMotion, Value = "reduce" },
                new() { MediaFeature = MediaFeature.PrefersColorScheme, Value = isDark ? "dark" : "light" },
            ]);
        }

        await page.GoToAsync(address);
        await play.SettleAsync();
        return play;
    }

    /// <summary>The part of the address that names the run, once it has the present time.</summary>
    public async Task<string> FragmentAsync()
    {
        await UntilAsync($"new URLSearchParams(location.hash.split('?')[1]).get('at') === '{await NowAsync()}'");
        return await Page.EvaluateExpressionAsync<string>("location.hash");
    }

    /// <summary>Loads the page anew, as a link does.</summary>
    public async Task VisitAsync(string fragment)
    {
        await Page.GoToAsync("about:blank");
        await Page.GoToAsync(_server.Address + fragment);
        await SettleAsync();
    }

    /// <summary>Turns the browser into a phone with a touch screen.</summary>
    public async Task UsePhoneAsync(int width, int height)
    {
        await Page.SetViewportAsync(new() { Width = width, Height = height, IsMobile = true, HasTouch = true });
        await SettleAsync();
    }

    /// <summary>Puts a finger on the middle of an element, moves it up by some pixels, and lifts it.</summary>
    public async Task TouchAsync(string selector, int up = 0)
    {
        var middle = await Page.EvaluateFunctionAsync<double[]>(
            """
            selector => {
              const box = document.querySelector(selector).getBoundingClientRect();
              return [box.x + box.width / 2, box.y + box.height / 2];
            }
            """,
            selector);
        await SendAsync("touchStart", [new { x = middle[0], y = middle[1] }]);
        for (var moved = 10; moved <= up; moved += 10)
            await SendAsync("touchMove", [new { x = middle[0], y = middle[1] - moved }]);
        await SendAsync("touchEnd", []);
        await Page.EvaluateExpressionAsync("new Promise(requestAnimationFrame)");
        await SettleAsync();

        Task SendAsync(string type, object[] touchPoints) =>
            Page.Client.SendAsync("Input.dispatchTouchEvent", new { type, touchPoints });
    }

    /// <summary>Waits until the page has the answers to all its requests.</summary>
    public Task SettleAsync() => UntilAsync("document.body.ariaBusy === 'false'");

    /// <summary>Waits for a condition. In Firefox, Puppeteer's waits hang after a second navigation.</summary>
    public async Task UntilAsync(string condition)
    {
        for (var waits = 0; !await Page.EvaluateExpressionAsync<bool>(condition); waits++)
        {
            if (waits == MostWaits)
                throw new TimeoutException($"The page has not reached {condition}.");
            await Task.Delay(20);
        }
    }

    public async Task ClickAsync(string selector)
    {
        await Page.ClickAsync(selector);
        await SettleAsync();
    }

    /// <summary>Gives an element the focus, and presses Enter.</summary>
    public async Task EnterAsync(string selector)
    {
        await Page.EvaluateFunctionAsync("selector => document.querySelector(selector).focus()", selector);
        await Page.Keyboard.PressAsync("Enter");
        await SettleAsync();
    }

    public Task<string[]> TextsAsync(string selector) => Page.EvaluateFunctionAsync<string[]>(
        "selector => [...document.querySelectorAll(selector)].map(each => each.textContent)", selector);

    public async Task<string> TextAsync(string selector) => (await TextsAsync(selector)).Single();

    /// <summary>The time of the slider, in microseconds.</summary>
    public async Task<long> NowAsync() =>
        (long)await Page.EvaluateExpressionAsync<double>("Number(document.querySelector('#slider').value)");

    public async Task SlideToAsync(long micros)
    {
        await Page.EvaluateFunctionAsync(
            "time => Object.assign(document.querySelector('#slider'), {value: time}).dispatchEvent(new Event('input'))",
            micros);
        await SettleAsync();
    }

    /// <summary>Presses Step until one of the newest sentences has some words.</summary>
    public Task StepUntilAsync(string words) => StepUntilAsync("#story .newest", words);

    /// <summary>Presses Step until there is an element with some words.</summary>
    public Task StepUntilAsync(string selector, string words) => Page.EvaluateFunctionAsync(
        """
        async (selector, words, most) => {
          for (let steps = 0; steps < most; steps++) {
            document.querySelector('#step').click();
            while (document.body.ariaBusy === 'true') await new Promise(resume => setTimeout(resume, 5));
            if ([...document.querySelectorAll(selector)].some(each => each.textContent.includes(words))) return;
          }
          throw new Error(`No ${selector} has the words "${words}".`);
        }
        """,
        selector, words, MostSteps);

    /// <summary>Opens a lesson, at the highest speed.</summary>
    public async Task OpenLessonAsync(string name)
    {
        await Page.SelectAsync("#runs", name);
        await SettleAsync();
        await Page.SelectAsync("#speed", "10");
    }

    /// <summary>Plays a lesson to its next text.</summary>
    public async Task ContinueAsync()
    {
        await ClickAsync("#continue");
        await UntilAsync("document.querySelector('#play').textContent === 'Play'");
        await SettleAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Page.DisposeAsync();
        _server.Dispose();
        await _serving;
    }
}

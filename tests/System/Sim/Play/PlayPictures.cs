using System.Diagnostics;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Sim.Play;

/// <summary>Takes the pictures of the README and of <c>docs/learn/raft.md</c>, on request.</summary>
public sealed class PlayPictures(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const int MicrosPerFrame = 12_000;
    private const int MostFrames = 200;

    /// <summary>The text at which each lesson is shown.</summary>
    private static readonly (string Lesson, int Text)[] _moments =
    [
        ("election", 4), ("write", 4), ("split-vote", 3), ("partition", 3), ("stale-read", 3), ("figure-8", 4),
        ("copies", 4), ("snapshot", 3), ("members", 3),
    ];

    private readonly List<string> _problems = [];
    private readonly DirectoryInfo _scratch = Directory.CreateTempSubdirectory("raftkv-pictures-");
    private int _frames;

    public void Dispose()
    {
        _scratch.Delete(recursive: true);
        Assert.Empty(_problems);
    }

    [RewritingFact]
    public async Task Each_lesson_gets_a_picture()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        foreach (var (lesson, text) in _moments)
        {
            await play.OpenLessonAsync(lesson);
            for (var shown = 1; shown < text; shown++)
                await play.ContinueAsync();
            await play.Page.SelectAsync("#speed", "0.04");
            await EncodeAsync(await ShootAsync(play), $"lessons/{lesson}.png");
        }
    }

    [RewritingFact]
    public async Task The_readme_gets_a_film_of_its_first_steps()
    {
        await using var play = await PlayPage.OpenAsync(browser, _problems);
        await play.SlideToAsync(350_000);

        await FilmUntilAsync(play, "commits entr");
        await play.ClickAsync("#client .primary");
        await FilmUntilAsync(play, "c1 has its answer to put x = \"1\"");
        await play.ClickAsync("#cut-off");
        await play.ClickAsync("#client .primary");
        await FilmUntilAsync(play, "c1 has its answer to put x = \"2\"");
        await play.ClickAsync("#cut-off");
        await FilmUntilAsync(play, "removes entry");
        await play.SlideToAsync(await play.NowAsync() + 150_000);

        await ShootAsync(play);
        await EncodeAsync(Path.Combine(_scratch.FullName, "%d.png"), "play.gif", "-final_delay", "300");
    }

    private static async Task RunFfmpegAsync(params string[] arguments)
    {
        using var ffmpeg = Process.Start("ffmpeg", ["-nostdin", "-y", "-loglevel", "error", .. arguments]);
        await ffmpeg.WaitForExitAsync();
        Assert.Equal(0, ffmpeg.ExitCode);
    }

    /// <summary>Writes a picture with few colours, which makes it small.</summary>
    private async Task EncodeAsync(string frames, string picture, params string[] options)
    {
        var palette = Path.Combine(_scratch.FullName, "palette.png");
        var path = Path.Combine(Repository.Root, "docs", "images", picture);
        await RunFfmpegAsync("-i", frames, "-vf", "palettegen=max_colors=128", palette);
        await RunFfmpegAsync(
            ["-framerate", "10", "-i", frames, "-i", palette, "-lavfi", "paletteuse=dither=none", .. options, path]);
    }

    private async Task FilmUntilAsync(PlayPage play, string words)
    {
        for (var frames = 0; !(await play.TextAsync("#story")).Contains(words, StringComparison.Ordinal); frames++)
        {
            Assert.True(frames < MostFrames, $"No sentence has the words '{words}'.");
            await play.SlideToAsync(await play.NowAsync() + MicrosPerFrame);
            await ShootAsync(play);
        }
    }

    private async Task<string> ShootAsync(PlayPage play)
    {
        var file = Path.Combine(_scratch.FullName, $"{_frames}.png");
        _frames++;
        await play.Page.ScreenshotAsync(file);
        return file;
    }
}

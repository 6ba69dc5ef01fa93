using System.Text;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>Every reader of settings refuses a damaged or a wrong file, and does not repeat it.</summary>
[Collection(nameof(RealProcesses))]
public sealed class DamagedSettingsTests : IDisposable
{
    private const string Json = "serve --print-config --config";
    private const string Yaml = "etcd --config-file";
    private const string Endpoints = "client get k --endpoints-file";

    private readonly TemporaryDirectory _directory = new();

    public static TheoryData<string, string> Readers => new()
    {
        { Json, "{ \"Id\": 1 }\n// x" },
        // This flag stops a member that has read the file.
        { Yaml, "election-timeout: never\n# x" },
        { Endpoints, "node0ip=127.0.0.1\n# x" },
    };

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Readers))]
    public async Task An_end_of_zeros_is_refused(string command, string text) =>
        Assert.Contains("line 2 has zero bytes", await RefusalAsync(command, Encoding.UTF8.GetBytes(text + "\0\0")));

    [Theory]
    [MemberData(nameof(Readers))]
    public async Task Broken_UTF_16_is_refused(string command, string text)
    {
        var whole = Encoding.Unicode.GetBytes($"\uFEFF{text}");

        Assert.Contains("UTF-16, but is damaged", await RefusalAsync(command, [.. whole, 0x3D, 0xD8, 0x0A, 0]));
        Assert.Contains("UTF-16, but is damaged", await RefusalAsync(command, whole[..^1]));
    }

    [Theory]
    [MemberData(nameof(Readers))]
    public async Task A_file_beyond_the_limit_is_refused(string command, string text)
    {
        var largest = Encoding.UTF8.GetBytes(text.PadRight(SettingsText.MostBytes));

        Assert.DoesNotContain("4 MiB", await RefusalAsync(command, largest));
        Assert.Contains("more than 4 MiB", await RefusalAsync(command, [.. largest, (byte)' ']));
    }

    [Fact]
    public async Task A_file_of_another_kind_is_not_repeated() =>
        Assert.DoesNotContain("secret", await RefusalAsync(Json, "name: a\npassword: secret\n"u8.ToArray()));

    [Fact]
    public async Task A_value_beyond_every_limit_is_refused_before_a_node_is_asked() => Assert.Contains(
        "more than 64 MiB", await RefusalAsync("client put k --value-file", new byte[(64 << 20) + 1]));

    private async Task<string> RefusalAsync(string command, byte[] content)
    {
        var file = _directory.File("file");
        await File.WriteAllBytesAsync(file, content);
        using var error = new StringWriter();
        var exitCode = await NodeCommandLine.RunAsync([.. command.Split(' '), file], TextWriter.Null, error);
        Assert.Equal(ExitCode.Usage, exitCode);
        return $"{error}";
    }
}

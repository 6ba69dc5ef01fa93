using System.Text;
using RaftKv.Consensus;
using RaftKv.Extensions;
using RaftKv.Server;
using Xunit;

namespace RaftKv.WebTests;

/// <summary>A user's state machine on a temporary server.</summary>
public sealed class TemporaryMachineTests
{
    private static readonly byte[] _command = [1];

    [Theory]
    [InlineData("none", false, true)]
    [InlineData("none", true, true)]
    [InlineData("not flushed", false, false)]
    [InlineData("not flushed", true, false)]
    [InlineData("not restored", false, false)]
    [InlineData("not restored", true, false)]
    [InlineData("not replaced", false, false)]
    [InlineData("not replaced", true, false)]
    public async Task An_ordinary_test_meets_a_broken_snapshot(string slip, bool isAsync, bool isRight)
    {
        using var host = await StartAsync((services, raft) => _ = isAsync
            ? services.AddAsyncStateMachine<string>(raft, (_, _) => new Text(slip))
            : services.AddStateMachine<string>(raft, (_, _) => new Text(slip)));
        var text = host.Services.GetRequiredService<HostedGroups<string>>();

        await text.SubmitAsync(_command);
        var second = await text.SubmitAsync(_command);

        Assert.Equal((ProposalStatus.Applied, isRight), (second.Status, second.Result == "xx"));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_file_that_is_named_after_the_setting_is_temporary_too()
    {
        var file = "";
        using var host = await StartAsync((services, raft) => services.AddAsyncStateMachine(raft, (_, _) =>
        {
            file = $"{raft["DataDirectory"]}.db";
            Assert.NotEqual("real.db", file);
            File.WriteAllText(file, "");
            return new Counter();
        }));

        Assert.True(File.Exists(file));
        await host.StopAsync();

        Assert.False(File.Exists(file));
        Assert.Equal("real", host.Services.GetRequiredService<IConfiguration>()["Raft:DataDirectory"]);
    }

    [Fact]
    public async Task Each_group_gets_a_directory_of_its_own()
    {
        HashSet<string> directories = [];
        using var host = await StartAsync((services, raft) => services.AddAsyncStateMachine(raft, Create, groups: 2));

        Assert.Equal(2, directories.Count(Directory.Exists));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => host.Services.GetRequiredService<HostedGroups<int>>().ReadAsync(_command));
        await host.StopAsync();

        Assert.DoesNotContain(directories, Directory.Exists);

        IAsyncStateMachine<int> Create(IServiceProvider services, GroupId group, string directory)
        {
            directories.Add(directory);
            return new Counter();
        }
    }

    private static async Task<IHost> StartAsync(Action<IServiceCollection, IConfiguration> register)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(["Raft:DataDirectory=real"]);
        register(builder.Services, builder.Configuration.GetSection("Raft"));
        builder.Services.UseTemporaryRaftKvServers();
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed class Text(string slip) : IStateMachine<string>, IAsyncStateMachine<string>
    {
        private string _text = "";

        public string Apply(LogIndex index, ReadOnlyMemory<byte> command) => _text += "x";

        public string Query(ReadOnlyMemory<byte> query) => _text;

        public ISnapshotCut Cut() => SmallState.Cut(Save());

        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(bytes => Load(Encoding.UTF8.GetString(bytes.Span)));

        public ValueTask ClearAsync(CancellationToken cancellationToken) => ValueTask.CompletedTask;

        public ValueTask<string> ApplyAsync(
            LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
            new(Apply(index, command));

        public ValueTask<string> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
            new(_text);

        public ValueTask<Stream> CutAsync(CancellationToken cancellationToken) => new(new MemoryStream(Save()));

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
        {
            using var reader = new StreamReader(snapshot);
            Load(await reader.ReadToEndAsync(cancellationToken));
        }

        private byte[] Save() => slip == "not flushed" ? [] : Encoding.UTF8.GetBytes(_text);

        private void Load(string saved) =>
            _text = slip == "not restored" ? _text : slip == "not replaced" ? _text + saved : saved;
    }
}

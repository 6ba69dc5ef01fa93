using System.Text;
using RaftKv.Consensus;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>An asynchronous state machine that appends its commands to a text. A test decides when calls end.</summary>
internal sealed class GatedText : IAsyncStateMachine<string>
{
    /// <summary>A command or a query that throws.</summary>
    public const string Fatal = "fatal";

    public const string Reason = "the verb is unknown";

    private TaskCompletionSource? _gate;

    /// <summary>The command that this build cannot read.</summary>
    public string? Unreadable { get; init; }

    /// <summary>Whether <see cref="WhyUnreadable"/> throws its reason, as a parser does.</summary>
    public bool CheckThrows { get; init; }

    /// <summary>Whether this build refuses a snapshot that contains <see cref="Unreadable"/>.</summary>
    public bool ChecksSnapshots { get; init; }

    /// <summary>Makes the stream of a cut.</summary>
    public Func<string, Stream> StreamOf { get; init; } = text => new MemoryStream(Encoding.UTF8.GetBytes(text));

    /// <summary>The buffer of a restore that reads only once; 0: it reads to the end.</summary>
    public int BytesOfOnlyRead { get; init; }

    /// <summary>How often <see cref="WhyUnreadable"/> was called.</summary>
    public int Checks { get; private set; }

    /// <summary>The text at the end of each batch.</summary>
    public List<string> BatchEnds { get; } = [];

    /// <summary>The end of a batch waits for this.</summary>
    public Task BatchEnd { get; set; } = Task.CompletedTask;

    /// <summary>The state. It stays when the replica stops, like one on a disk.</summary>
    public string Text { get; private set; } = "";

    /// <summary>The names of the calls that have begun.</summary>
    public List<string> Calls { get; } = [];

    public bool IsRunning { get; private set; }

    public bool WaitsForDiskSpace { get; set; }

    public string? LastQuery { get; private set; }

    public CancellationToken LastToken { get; private set; }

    /// <summary>Lets each call wait until <see cref="Release"/>, whatever its token says.</summary>
    public void Hold() => _gate = new TaskCompletionSource();

    public void Release()
    {
        (var gate, _gate) = (_gate, null);
        gate!.SetResult();
    }

    /// <summary>Ends the call that waits, and holds the next one.</summary>
    public void Step()
    {
        (var gate, _gate) = (_gate, new TaskCompletionSource());
        gate!.SetResult();
    }

    public async ValueTask ClearAsync(CancellationToken cancellationToken)
    {
        await PassAsync("clear", cancellationToken);
        Text = "";
    }

    public async ValueTask<string> ApplyAsync(
        LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken)
    {
        await PassAsync("apply", cancellationToken);
        return Text += Decode(command);
    }

    public async ValueTask EndBatchAsync(CancellationToken cancellationToken)
    {
        BatchEnds.Add(Text);
        await BatchEnd;
    }

    public string? WhyUnreadable(ReadOnlyMemory<byte> command)
    {
        Checks++;
        if (Encoding.UTF8.GetString(command.Span) != Unreadable)
            return null;
        return CheckThrows ? throw new FormatException(Reason) : Reason;
    }

    public async ValueTask<string> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        await PassAsync("query", cancellationToken);
        return Text + (LastQuery = Decode(query));
    }

    public async ValueTask<Stream> CutAsync(CancellationToken cancellationToken)
    {
        await PassAsync("cut", cancellationToken);
        return StreamOf(Text);
    }

    public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        await PassAsync("restore", cancellationToken);
        if (BytesOfOnlyRead > 0)
        {
            var buffer = new byte[BytesOfOnlyRead];
            Text = Encoding.UTF8.GetString(buffer, 0, await snapshot.ReadAsync(buffer, cancellationToken));
            return;
        }

        using var reader = new StreamReader(snapshot);
        var text = await reader.ReadToEndAsync(cancellationToken);
        if (ChecksSnapshots && text.Contains(Unreadable!, StringComparison.Ordinal))
            throw new InvalidDataException(Reason);
        Text = text;
    }

    private static string Decode(ReadOnlyMemory<byte> bytes) =>
        Encoding.UTF8.GetString(bytes.Span) is not Fatal and var text ? text : throw new FormatException(Fatal);

    private async Task PassAsync(string call, CancellationToken cancellationToken)
    {
        Assert.False(IsRunning, $"{call} overlaps another call");
        Calls.Add(call);
        LastToken = cancellationToken;
        IsRunning = true;
        await (_gate?.Task ?? Task.CompletedTask);
        IsRunning = false;
    }
}

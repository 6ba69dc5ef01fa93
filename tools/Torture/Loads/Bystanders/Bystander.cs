namespace RaftKv.Torture.Loads;

/// <summary>
/// An ordinary client beside a load. It does its work in rounds. It fails if a round fails, or takes longer than
/// <see cref="LongestWait"/>. All times are those of a <see cref="FairClock"/>.
/// </summary>
/// <param name="name">Its name in the log and in the list of excuses.</param>
/// <param name="pause">The pause between two rounds.</param>
internal abstract class Bystander(string name, TimeSpan pause) : IAsyncDisposable
{
    private Task? _round;
    private bool _isAsked = true;
    private string? _error;

    // When the round or the pause began.
    private TimeSpan _since;

    public static TimeSpan LongestWait { get; } = TimeSpan.FromSeconds(3);

    public string Name => name;

    /// <summary>The longest round so far.</summary>
    public TimeSpan Wait { get; private set; }

    /// <summary>How it was harmed; <see langword="null"/> if it was not.</summary>
    public string? Harm => _error is not null ? $"fails with '{_error}'"
        : Wait > LongestWait ? $"waits for at least {Wait.TotalSeconds:F1} s"
        : null;

    /// <summary>Whether it has failed, or has finished a round that began after <see cref="AskForRound"/>.</summary>
    public bool HasVerdict { get => field || Harm is not null; private set; }

    /// <summary>Opens the streams that the client has before the load begins.</summary>
    public virtual Task OpenAsync() => Task.CompletedTask;

    /// <summary>Lets the next round begin without a pause.</summary>
    public void AskForRound()
    {
        _isAsked = true;
        HasVerdict = false;
    }

    /// <summary>Judges the present round, and begins the next one if it is due.</summary>
    public void Step(TimeSpan now)
    {
        if (_round is not null)
        {
            if (now - _since > Wait)
                Wait = now - _since;
            if (!_round.IsCompleted)
                return;
            EndRound(_round);
            _round = null;
            _since = now;
        }

        if (Harm is not null || (!_isAsked && now - _since < pause))
            return;
        _isAsked = false;
        _since = now;
        _round = RunRoundAsync();
    }

    /// <summary>Leaves, also in the middle of a round.</summary>
    public abstract ValueTask DisposeAsync();

    /// <exception cref="IOException">The client is refused or cut off, or gets a wrong answer.</exception>
    protected abstract Task RunRoundAsync();

    private void EndRound(Task round)
    {
        try
        {
            round.GetAwaiter().GetResult();
            HasVerdict = !_isAsked;
        }
        catch (Exception failure) when (LoadTrial.IsFailureOfMember(failure))
        {
            _error = failure.Message;
        }
    }
}

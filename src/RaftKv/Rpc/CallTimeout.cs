namespace RaftKv.Rpc;

/// <summary>When a call without a response ends. A plain time span is a timeout that progress does not move.</summary>
/// <param name="First">The time from the start of the call, if it makes no progress.</param>
internal readonly record struct CallTimeout(TimeSpan First)
{
    /// <summary>How long the call goes on after each progress; see <see cref="CallProgress"/>.</summary>
    public TimeSpan Silence { get; init; }

    /// <summary>The time from the start of the call beyond which no progress extends it.</summary>
    public TimeSpan Longest { get; init; }

    /// <summary>Whether <see cref="RequestState.Following"/> is progress, because a retry would come here.</summary>
    public bool IsOnlyServer { get; init; }

    public static implicit operator CallTimeout(TimeSpan timeout) => new(timeout);
}

namespace RaftKv.Linearizability.Tests.Search;

/// <summary>The kinds of operations on a mutex.</summary>
internal enum LatchInput
{
    /// <summary>Takes the free mutex.</summary>
    Acquire,

    /// <summary>Frees the taken mutex. Any client may do so.</summary>
    Release,
}

/// <summary>
/// A model without keys, as a user may write it: a mutex without owners, free at first. The state is whether it is
/// taken. The answer is whether the request succeeded: an acquire needs a free mutex, a release a taken one.
/// </summary>
internal sealed class LatchModel : IModel<bool, LatchInput, bool>
{
    public bool Initial => false;

    public bool Step(bool state, LatchInput input, Outcome<bool> outcome, out bool next)
    {
        var succeeds = state == (input == LatchInput.Release);
        next = succeeds ? !state : state;
        return !outcome.IsKnown || outcome.Value == succeeds;
    }

    public string Describe(LatchInput input, Outcome<bool> outcome) =>
        (outcome is { IsKnown: true, Value: false }, input) switch
        {
            (true, LatchInput.Acquire) => "could not acquire the mutex",
            (true, _) => "could not release the mutex",
            (false, LatchInput.Acquire) => "acquired the mutex",
            _ => "released the mutex",
        };

    public bool IsReadOnly(LatchInput input, Outcome<bool> outcome) => outcome is { IsKnown: true, Value: false };
}

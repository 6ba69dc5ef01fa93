using RaftKv.Linearizability.Formats;

namespace RaftKv.Linearizability.Jepsen;

/// <summary>The field <c>:type</c> of an event.</summary>
internal enum EventType : byte
{
    Invoke,
    Ok,
    Fail,
    Info,
}

/// <summary>A call and its result, before it is known what they mean.</summary>
/// <param name="Process">The number of the client in the <see cref="EventLog"/>.</param>
/// <param name="Function">The field <c>:f</c> without the colon; empty if the event has none.</param>
/// <param name="Key">The field <c>:key</c>; null if it is missing or nil.</param>
/// <param name="Asked">The value of the call; null if the event has none.</param>
/// <param name="Call">The position of the call among the events.</param>
/// <param name="Line">The line of the call.</param>
internal record struct Exchange(int Process, string Function, Datum? Key, Datum? Asked, int Call, int Line)
{
    /// <summary>The type of the result; <see cref="EventType.Invoke"/> if there is none.</summary>
    public EventType End { get; set; }

    /// <summary>The value of an <c>:ok</c>; null if the event has none.</summary>
    public Datum? Answer { get; set; }

    public int Return { get; set; }

    public int EndLine { get; set; }

    /// <summary>Whether the result comes with an error, in a log.</summary>
    public bool HasError { get; set; }
}

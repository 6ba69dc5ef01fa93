using System.Globalization;

namespace RaftKv.Hosting.Sockets;

/// <summary>The time that each step of opening a connection has taken, for the log.</summary>
internal sealed class DialSteps(TimeProvider time)
{
    private readonly List<(string Name, long Began)> _steps = [];

    /// <summary>The time since the first step began.</summary>
    public TimeSpan Elapsed => _steps.Count == 0 ? TimeSpan.Zero : time.GetElapsedTime(_steps[0].Began);

    /// <summary>Ends the present step and begins the next, unless another address has already reached it.</summary>
    public void Begin(string name)
    {
        if (!_steps.Exists(step => step.Name == name))
            _steps.Add((name, time.GetTimestamp()));
    }

    /// <summary>Lists the steps with their durations. The last one ends now.</summary>
    public override string ToString()
    {
        var ends = _steps.Skip(1).Select(step => step.Began).Append(time.GetTimestamp());
        return string.Join(", ", _steps.Zip(ends, (step, end) => string.Create(
            CultureInfo.InvariantCulture,
            $"{step.Name} {time.GetElapsedTime(step.Began, end).TotalMilliseconds:0} ms")));
    }
}

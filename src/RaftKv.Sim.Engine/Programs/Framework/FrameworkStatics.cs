namespace RaftKv.Sim.Programs;

/// <summary>
/// The values that the <see cref="FrameworkFields"/> have in one process. The framework therefore calls only the
/// callbacks of the process that runs now, and never those of another host or of a process that has died.
/// </summary>
internal sealed class FrameworkStatics
{
    private static FrameworkVariable[] _variables = [];
    private static FrameworkStatics _active = new();

    private readonly object[] _boxes = Array.ConvertAll(_variables, variable => variable.NewBox());

    /// <summary>Takes the present values as those with which each process starts.</summary>
    /// <returns>The values of the worker itself.</returns>
    public static FrameworkStatics Install()
    {
        var variables = FrameworkFields.Find().Select(each => FrameworkVariable.Of(each.Field, each.Owner));
        _variables = [.. variables.OfType<FrameworkVariable>()];
        _active = new FrameworkStatics();
        // The worker gets copies, too, so that it never changes the originals.
        var own = new FrameworkStatics();
        own.Activate();
        return own;
    }

    /// <summary>Puts these values into the framework.</summary>
    public void Activate()
    {
        if (_active == this)
            return;
        for (var i = 0; i < _variables.Length; i++)
            _variables[i].Exchange(_active._boxes[i], _boxes[i]);
        _active = this;
    }
}

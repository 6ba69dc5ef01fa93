namespace RaftKv.Hosting.Nodes;

/// <summary>A mistake in one of the <see cref="ServerSettings"/>.</summary>
/// <param name="Setting">The name of the setting.</param>
/// <param name="Text">The problem. It follows the name in a message.</param>
internal readonly record struct SettingProblem(string Setting, string Text);
